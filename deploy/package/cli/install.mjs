/**
 * npm run install:cli [-- --prefix FOLDER]: builds the command line and installs it as a global npm package, with the
 * source from which `shoal machine add` builds the package for servers. It needs neither root nor a compiler.
 */
import { existsSync, realpathSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { CAPTURE, fail, isWritable, node, npm } from '../programs.mjs'
import { buildCopy } from './build-copy.mjs'
import { PROJECT, readFlags, workFolder } from './parts.mjs'

const NAME = 'shoal-cli'
const IS_WINDOWS = process.platform === 'win32'
const COMMAND = IS_WINDOWS ? 'shoal.cmd' : 'shoal'
const binOf = prefix => (IS_WINDOWS ? prefix : join(prefix, 'bin'))
const modulesOf = prefix => join(prefix, IS_WINDOWS ? 'node_modules' : 'lib/node_modules')

const canInstall = prefix => [binOf(prefix), modulesOf(prefix)].every(isWritable)

function choosePrefix() {
  const { prefix } = readFlags({ prefix: '' })
  if (prefix !== '') return resolve(process.env.INIT_CWD ?? '.', prefix)
  // /usr/bin/shoal belongs to the package for hosts.
  const global = npm(['prefix', '--global'], CAPTURE).replace(/^\/usr$/, '/usr/local')
  return canInstall(global) ? global : join(homedir(), '.local')
}

/** Whether typing `shoal` runs this file. */
function isOnPath(file) {
  const candidates = (process.env.PATH ?? '').split(delimiter).map(folder => join(folder, COMMAND))
  const first = candidates.find(existsSync)
  return first !== undefined && realpathSync(first) === realpathSync(file)
}

/** Writes the package where npm would, and lets npm link the command. Packing it first would be slow. */
async function install(copy, prefix) {
  const [target, unfinished] = [NAME, `.${NAME}.new`].map(name => join(modulesOf(prefix), name))
  const { writeNpmPackage } = await import(pathToFileURL(join(copy, 'deploy/package/cli/npm-package.mjs')))
  rmSync(unfinished, { recursive: true, force: true })
  writeNpmPackage(unfinished, NAME)
  node([join(copy, 'deploy/package/source.mjs'), join(unfinished, 'source')])
  rmSync(target, { recursive: true, force: true })
  renameSync(unfinished, target)
  npm(['rebuild', '--global', '--bin-links', '--prefix', prefix, NAME], CAPTURE)
}

const prefix = choosePrefix()
if (!canInstall(prefix)) fail(`You may not write to ${prefix}, so run: npm run install:cli -- --prefix FOLDER`)
// Ctrl-C also ends the running step, whose failure then removes the work folder.
process.on('SIGINT', () => process.exit(130))
// In npm's cache, as npx does: /tmp may be in memory, or forbid programs.
const copy = workFolder(process.env.npm_config_cache)
buildCopy(copy)
await install(copy, prefix)

const file = join(binOf(prefix), COMMAND)
const shoal = isOnPath(file) ? 'shoal' : file.includes(' ') ? `"${file}"` : file
console.log(`\nInstalled Shoal ${PROJECT.version} as ${file}`)
if (shoal !== 'shoal') {
  const line = IS_WINDOWS ? `$env:Path = "${prefix};$env:Path"` : `export PATH="${binOf(prefix)}:$PATH"`
  console.log(`Call it by that path. To call it as "shoal", add this line to your shell's profile: ${line}`)
}
console.log(`\nSet up a server, then deploy a folder that has a compose.yaml or a Dockerfile:`)
console.log(`  ${shoal} machine add root@HOST\n  ${shoal} up`)
