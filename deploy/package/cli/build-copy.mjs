/**
 * Builds the same bundle as deploy/setup/build.mjs, but without tsc, the tests and their packages. It works
 * in a copy, so the checkout's node_modules, dist and bundle are neither read nor changed.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { CAPTURE, node, npm } from '../programs.mjs'
import { PROJECT, ROOT } from './parts.mjs'

const SOURCES = ['agent', 'deploy', 'manager', 'src', 'CHANGELOG.md', 'LICENSE', 'tsconfig.json']
const LEFT_OUT = /^(dist|node_modules)$|\.test\.ts$/
const TOOLS = ['@jridgewell/sourcemap-codec', 'esbuild']
/** Keeps the memory of esbuild, a Go program, low without collecting garbage early. */
const ENVIRONMENT = { ...process.env, GOMEMLIMIT: '350MiB', GOGC: 'off' }

/** The lock file with the address of each package. Without them, npm downloads every package's list of versions. */
function lockWithAddresses() {
  const registry = (process.env.npm_config_registry ?? npm(['config', 'get', 'registry'], CAPTURE)).replace(/\/$/, '')
  const lock = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'))
  for (const [path, entry] of Object.entries(lock.packages)) {
    const { name = path.split('node_modules/').at(-1), version, integrity } = entry
    if (integrity) entry.resolved ??= `${registry}/${name}/-/${basename(name)}-${version}.tgz`
  }
  return lock
}

function installPackages(folder) {
  const devDependencies = Object.fromEntries(TOOLS.map(name => [name, PROJECT.devDependencies[name]]))
  // npm ci skips the lock file's packages that nothing depends on.
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...PROJECT, devDependencies }))
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify(lockWithAddresses()))
  npm(['ci', '--ignore-scripts', '--include=dev', '--prefer-offline'], { ...CAPTURE, cwd: folder })
  for (const name of ['package.json', 'package-lock.json']) cpSync(join(ROOT, name), join(folder, name))
}

export function buildCopy(folder) {
  const script = (name, ...args) => node([join(folder, 'deploy/package', name), ...args], { env: ENVIRONMENT })
  const filter = path => !LEFT_OUT.test(basename(path))
  for (const path of SOURCES) cpSync(join(ROOT, path), join(folder, path), { recursive: true, filter })
  console.log('Installing npm packages')
  installPackages(folder)
  console.log('Bundling')
  script('embed-scripts.mjs')
  script('stamp.mjs', ROOT, folder)
  script('page.mjs')
  script('bundle.mjs')
}
