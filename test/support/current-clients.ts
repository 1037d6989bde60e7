import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { CURRENT_DOCKER } from './current-docker.ts'
import { Lab, run, type Output } from './lab.ts'

/** Makes the folder (DOCKER_CONFIG) of a user who has buildx and Compose as plugins of docker. */
export function installPlugins(config: string): void {
  const plugins = join(config, 'cli-plugins')
  rmSync(plugins, { recursive: true, force: true })
  mkdirSync(plugins, { recursive: true })
  for (const program of [CURRENT_DOCKER.buildx, CURRENT_DOCKER.compose])
    symlinkSync(program, join(plugins, basename(program)))
}

/** A user of today's docker build, in a folder of their own beside a lab's first host. */
export class BuildxUser {
  readonly folder: string
  readonly config: string
  readonly env: Readonly<Record<string, string>>

  constructor(lab: Lab) {
    this.folder = join(lab.folder, 'project')
    this.config = join(lab.folder, 'config')
    mkdirSync(this.folder, { recursive: true })
    installPlugins(this.config)
    this.env = {
      DOCKER_HOST: `unix://${lab.socket(1)}`,
      DOCKER_CONFIG: this.config,
      BUILDKIT_PROGRESS: 'plain',
    }
  }

  write(files: Readonly<Record<string, string | readonly string[]>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(join(this.folder, name, '..'), { recursive: true })
      writeFileSync(join(this.folder, name), typeof text === 'string' ? text : `${text.join('\n')}\n`)
    }
  }

  /** Runs docker in the folder. */
  async docker(...args: readonly string[]): Promise<Output> {
    return this.sh('exec "$@"', CURRENT_DOCKER.docker, ...args)
  }
  async sh(script: string, ...args: readonly string[]): Promise<Output> {
    const env = { ...this.env, PATH: CURRENT_DOCKER.path }
    return run('sh', ['-c', `cd '${this.folder}' && ${script}`, 'sh', ...args], { env })
  }
  /** @returns what was printed. @throws Error when it fails */
  async ok(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.docker(...args)
    if (status !== 0) throw new Error(`docker ${args.join(' ')}: ${stderr}`)
    return `${stdout}${stderr}`
  }
}
