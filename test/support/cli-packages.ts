import assert from 'node:assert/strict'
import { cpSync, mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { run } from './lab.ts'

/** With the first download of Node.js. */
const SCRIPT_MS = 600_000

/** The scripts of deploy/package/cli in a copy of this build, since other tests run from the checkout's bundle. */
export class CliPackages {
  readonly root: string

  private constructor(root: string) {
    this.root = root
  }

  static async bundle(root: string): Promise<CliPackages> {
    mkdirSync(root, { recursive: true })
    for (const path of ['agent', 'deploy', 'dist', 'manager', 'src', 'package.json', 'tsconfig.json', 'LICENSE'])
      cpSync(path, join(root, path), { recursive: true })
    symlinkSync(resolve('node_modules'), join(root, 'node_modules'))
    await succeed(process.execPath, [join(root, 'deploy/package/bundle.mjs')])
    return new CliPackages(root)
  }

  /** @returns the file that the script made */
  async make(script: 'npm' | 'exe' | 'formula' | 'winget', ...flags: readonly string[]): Promise<string> {
    const path = join(this.root, `deploy/package/cli/${script}.mjs`)
    return succeed(process.execPath, [path, '--out', join(this.root, 'out'), ...flags])
  }

  /** As `npm install --global`, with the command in PREFIX/bin. */
  async install(prefix: string, ...flags: readonly string[]): Promise<void> {
    const quiet = ['--offline', '--no-audit', '--no-fund']
    await succeed('npm', ['install', '--global', '--prefix', prefix, ...quiet, await this.make('npm', ...flags)])
  }
}

async function succeed(program: string, args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(program, args, { timeoutMs: SCRIPT_MS })
  assert.equal(status, 0, `${program} ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}
