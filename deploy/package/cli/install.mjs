/**
 * npm run install:cli [-- --prefix FOLDER]: builds the command line and installs it as a global npm package, with the
 * source from which `shoal machine add` builds the package for servers. It needs neither root nor a compiler.
 */
import { existsSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { CAPTURE, fail, isWritable, node, npm } from '../programs.mjs'
import { PROJECT, readFlags, workFolder } from './parts.mjs'

const IS_WINDOWS = process.platform === 'win32'
const COMMAND = IS_WINDOWS ? 'shoal.cmd' : 'shoal'
const binOf = prefix => (IS_WINDOWS ? prefix : join(prefix, 'bin'))

const canInstall = prefix => [binOf(prefix), join(prefix, 'lib/node_modules')].every(isWritable)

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

const prefix = choosePrefix()
if (!canInstall(prefix)) fail(`You may not write to ${prefix}, so run: npm run install:cli -- --prefix FOLDER`)
const work = workFolder()
node([join(import.meta.dirname, '../source.mjs'), join(work, 'source')])
const tarball = node([join(import.meta.dirname, 'npm.mjs'), '--source', join(work, 'source'), '--out', work], CAPTURE)
npm(['install', '--global', '--offline', '--prefix', prefix, tarball], CAPTURE)

const file = join(binOf(prefix), COMMAND)
const shoal = isOnPath(file) ? 'shoal' : file.includes(' ') ? `"${file}"` : file
console.log(`\nInstalled Shoal ${PROJECT.version} as ${file}`)
if (shoal !== 'shoal') {
  const line = IS_WINDOWS ? `$env:Path = "${prefix};$env:Path"` : `export PATH="${binOf(prefix)}:$PATH"`
  console.log(`Call it by that path. To call it as "shoal", add this line to your shell's profile: ${line}`)
}
console.log(`\nSet up a server, then deploy a folder that has a compose.yaml or a Dockerfile:`)
console.log(`  ${shoal} machine add root@HOST\n  ${shoal} up`)
