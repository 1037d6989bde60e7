/** Helpers of the build scripts, for Linux, macOS and Windows. */
import { spawnSync } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { dirname, join } from 'node:path'

export function fail(message) {
  console.error(message)
  process.exit(1)
}

/** Whether this user may write to a folder, or create it. */
export function isWritable(folder) {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch (error) {
    return error.code === 'ENOENT' && folder !== dirname(folder) && isWritable(dirname(folder))
  }
}

/** Ends this script if the program fails. @returns its output, if `options.stdio` captures it */
export function run(program, args, options = {}) {
  const defaults = { stdio: 'inherit', encoding: 'utf8', maxBuffer: Infinity }
  const { status, error, stdout } = spawnSync(program, args, { ...defaults, ...options })
  if (error !== undefined) fail(`cannot run ${program}: ${error.message}`)
  if (status !== 0) process.exit(status ?? 1)
  return stdout?.trim()
}

export const node = (args, options) => run(process.execPath, args, options)

export function npm(args, options) {
  const quiet = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error', ...args]
  if (process.platform !== 'win32') return run('npm', quiet, options)
  // On Windows npm is a batch file, and the shell that it needs would interpret the arguments.
  const script = process.env.npm_execpath ?? join(dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js')
  return node([script, ...quiet], options)
}

/** The options that make `run` return the program's output. */
export const CAPTURE = { stdio: ['ignore', 'pipe', 'inherit'] }
