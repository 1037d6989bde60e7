import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { missingPackages } from './conda-packages.ts'
import { Lab, run, type Output } from './lab.ts'

/** The newest docker CLI, Compose and buildx that conda-forge has. */
export const CLIENTS = join(homedir(), '.cache/shoal/clients')
const PACKAGES = ['docker-cli', 'docker-compose', 'docker-buildx']

/** Installs them if need be. @returns why there are none; false when they are there */
export async function missingClients(): Promise<string | false> {
  return missingPackages(CLIENTS, 'docker-compose', PACKAGES)
}

/** Makes the folder (DOCKER_CONFIG) of a user who has buildx and Compose as plugins of docker. */
export function installPlugins(config: string): void {
  const plugins = join(config, 'cli-plugins')
  mkdirSync(plugins, { recursive: true })
  cpSync(join(CLIENTS, 'bin/docker-compose'), join(plugins, 'docker-compose'))
  // The build of conda-forge reports no version, which Compose asks for.
  const metadata = '{"SchemaVersion":"0.1.0","Vendor":"Docker Inc.","Version":"v0.32.1"}'
  const buildx = join(CLIENTS, 'bin/docker-buildx')
  const script = [
    '#!/bin/sh',
    `[ "$1" != docker-cli-plugin-metadata ] || { echo '${metadata}'; exit; }`,
    `exec ${buildx} "$@"`,
  ].join('\n')
  writeFileSync(join(plugins, 'docker-buildx'), script, { mode: 0o755 })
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
    return this.sh('exec "$@"', join(CLIENTS, 'bin/docker'), ...args)
  }
  async sh(script: string, ...args: readonly string[]): Promise<Output> {
    const path = `${join(CLIENTS, 'bin')}:${process.env['PATH'] ?? ''}`
    const env = { ...this.env, PATH: path }
    return run('sh', ['-c', `cd '${this.folder}' && ${script}`, 'sh', ...args], { env })
  }
  /** @returns what was printed. @throws Error when it fails */
  async ok(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.docker(...args)
    if (status !== 0) throw new Error(`docker ${args.join(' ')}: ${stderr}`)
    return `${stdout}${stderr}`
  }
}
