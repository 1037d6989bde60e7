/** What the packages of the command line are made of. They take it from bundle/, which bundle.mjs writes. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { fail } from '../programs.mjs'

export const ROOT = resolve(import.meta.dirname, '../../..')
export const PROJECT = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
export const DESCRIPTION = 'Command line of Shoal, a swarm-style cluster orchestrator'

/** The script's flags. @param defaults undefined for a required flag, empty for an optional one */
export function readFlags(defaults) {
  const options = Object.fromEntries(Object.keys(defaults).map(name => [name, { type: 'string' }]))
  const flags = { ...defaults }
  try {
    Object.assign(flags, parseArgs({ options }).values)
  } catch (error) {
    fail(`${error.message}. The options are: --${Object.keys(defaults).join(', --')}`)
  }
  for (const [name, value] of Object.entries(flags)) if (!value && defaults[name] !== '') fail(`--${name} is missing`)
  return flags
}

/** The scripts of the command line and the dashboard's page, from the checkout's root. */
export function bundledFiles() {
  if (!existsSync(join(ROOT, 'bundle/LICENSES'))) fail('first: npm run build && node deploy/package/bundle.mjs')
  const filesIn = (folder, pattern) =>
    readdirSync(join(ROOT, folder))
      .filter(name => pattern.test(name))
      .sort()
      .map(name => `${folder}/${name}`)
  return [...filesIn('bundle/src/cli', /\.cjs$/), ...filesIn('bundle/dashboard/page', /\.(html|js|css|svg)$/)]
}

/** A folder that is removed when the script ends. */
export function workFolder(parent = tmpdir()) {
  mkdirSync(parent, { recursive: true })
  const folder = mkdtempSync(join(parent, 'shoal-cli-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  return folder
}
