/**
 * node deploy/setup/build.mjs: installs npm's packages, checks the types, compiles and bundles, as far as each is out
 * of date. It needs no root, and runs on every system.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fail, isWritable, node, npm } from '../package/programs.mjs'

const INSTALLED = 'node_modules/.package-lock.json'
/** The last file that bundle.mjs writes. */
const BUNDLED = 'bundle/packages.json'
const OUTPUTS = ['node_modules', 'dist', 'bundle', 'manager/raft-ts/dist', 'agent/monitor/shoal-monitor']

const changedMs = path => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0

function isOutdated(output, inputs) {
  const builtMs = changedMs(output)
  return inputs.some(path => changedMs(path) > builtMs)
}

function bundleInputs() {
  const filesIn = folder => readdirSync(folder, { recursive: true }).map(name => join(folder, name))
  const sources = ['src', 'agent', 'manager', 'deploy/package'].flatMap(filesIn)
  return [INSTALLED, 'dist/.tsbuildinfo', 'dist/src/base/build-id.js', ...sources]
}

/** After a build with sudo, the checkout's owner must still be able to build and to delete it. */
function returnOutputs() {
  const { uid, gid } = statSync('.')
  if (process.getuid?.() === 0 && uid !== 0)
    spawnSync('chown', ['-hR', `${uid}:${gid}`, ...OUTPUTS.filter(existsSync)], { stdio: 'inherit' })
}

process.chdir(join(import.meta.dirname, '../..'))
if (!['.', 'dist', 'bundle'].every(isWritable)) {
  if (isOutdated(BUNDLED, bundleInputs())) fail('You may not write to this checkout, so run: sudo chown -R "$USER" .')
  console.log('Using the existing build, since you may not write to this checkout')
  process.exit(0)
}
process.once('exit', returnOutputs)
// Ctrl-C also ends the running step, whose failure then exits through the handler above.
process.on('SIGINT', () => process.exit(130))

if (isOutdated(INSTALLED, ['package-lock.json']) || !existsSync('node_modules/typescript-native')) {
  console.log('Installing npm packages')
  // Install scripts are not needed: what we use comes prebuilt, and what the tests' packages would compile is optional.
  npm(['ci', '--ignore-scripts', '--include=dev'])
}
console.log('Checking types and compiling')
npm(['run', '--silent', 'build'])
if (isOutdated(BUNDLED, bundleInputs())) {
  console.log('Bundling')
  node(['deploy/package/bundle.mjs'])
}
