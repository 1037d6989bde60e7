/** The files of the command line's npm package. It has no dependencies and no machine code. */
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { bundledFiles, DESCRIPTION, PROJECT, ROOT } from './parts.mjs'

export function writeNpmPackage(folder, name) {
  function put(path, contents, mode = 0o644) {
    const file = join(folder, path)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, contents)
    // npm packs the modes as they are, whatever the umask was.
    chmodSync(file, mode)
  }

  const { version, license, engines } = PROJECT
  const manifest = { name, version, description: DESCRIPTION, license, engines, bin: { shoal: 'bin/shoal.cjs' } }
  put('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`)
  put('bin/shoal.cjs', readFileSync(join(import.meta.dirname, 'shoal.cjs')), 0o755)
  put('README.md', readFileSync(join(import.meta.dirname, 'npm-readme.txt'), 'utf8').replaceAll('@name@', name))
  for (const path of [...bundledFiles(), 'bundle/LICENSES', 'deploy/bin/cli.cjs', 'LICENSE'])
    put(path, readFileSync(join(ROOT, path)))
}
