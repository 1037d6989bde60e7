/**
 * node deploy/package/stamp.mjs [ROOT [COPY]]: writes the build's id into the compiled src/base/build-id.ts, in ROOT or
 * in a copy of it. The id is ROOT's commit, with ".dirty" for uncommitted changes; without git, "src." and a digest of
 * the sources. Equal input gives equal ids.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, readdirSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

const root = realpathSync(process.argv[2] ?? join(import.meta.dirname, '../..'))
const DIGITS = 8
const SOURCE = /\.(tsx?|css|html|c|h|lua|sh)$/
const NOT_SOURCE = /(^|[\\/])(dist|node_modules)[\\/]/

function git(...args) {
  const { status, stdout } = spawnSync('git', ['--no-optional-locks', '-C', root, ...args], { encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}

function commitId() {
  // A tarball may be unpacked inside the repository of something else.
  if (git('rev-parse', '--show-prefix') !== '') return undefined
  const commit = git('rev-parse', 'HEAD')?.slice(0, DIGITS)
  if (commit === undefined) return undefined
  return git('status', '--porcelain', '--untracked-files=no') === '' ? commit : `${commit}.dirty`
}

function sourcesId() {
  const hash = createHash('sha256')
  for (const folder of ['agent', 'manager', 'src'])
    for (const name of readdirSync(join(root, folder), { recursive: true }).sort())
      if (SOURCE.test(name) && !NOT_SOURCE.test(name))
        hash.update(`${folder}/${name}\0`).update(readFileSync(join(root, folder, name)))
  return `src.${hash.digest('hex').slice(0, DIGITS)}`
}

const file = join(process.argv[3] ?? root, 'dist/src/base/build-id.js')
const text = `export const BUILD_ID = '${commitId() ?? sourcesId()}';\n`
// A newer file would make the next daemon replace its manager for nothing.
if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}
