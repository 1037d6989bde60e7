/**
 * node deploy/package/cli/npm.mjs [--name NAME] --out FOLDER: makes shoal-cli-VERSION.tgz, the npm package of the
 * command line alone. It has no dependencies and no machine code. The same bundle gives the same bytes.
 * `--source FOLDER` adds a package source (../source.mjs), for a command line that has no release to download from.
 */
import { chmodSync, copyFileSync, cpSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { CAPTURE, fail, npm } from '../programs.mjs'
import { bundledFiles, DESCRIPTION, PROJECT, readFlags, ROOT, workFolder } from './parts.mjs'

const { name, source, out } = readFlags({ name: 'shoal-cli', source: '', out: undefined })
if (!/^(@[a-z0-9][a-z0-9._-]*\/)?[a-z0-9][a-z0-9._-]*$/.test(name)) fail(`--name: npm has no names like ${name}`)
const { version, license, engines } = PROJECT
const work = workFolder()

function put(path, contents, mode = 0o644) {
  const file = join(work, 'package', path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, contents)
  // npm packs the modes as they are, whatever the umask was.
  chmodSync(file, mode)
}

const manifest = { name, version, description: DESCRIPTION, license, engines, bin: { shoal: 'bin/shoal.cjs' } }
put('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`)
put('bin/shoal.cjs', readFileSync(join(import.meta.dirname, 'shoal.cjs')), 0o755)
put('README.md', readFileSync(join(import.meta.dirname, 'npm-readme.txt'), 'utf8').replaceAll('@name@', name))
for (const path of [...bundledFiles(), 'bundle/LICENSES', 'deploy/bin/cli.cjs', 'LICENSE'])
  put(path, readFileSync(join(ROOT, path)))
if (source !== '') cpSync(source, join(work, 'package/source'), { recursive: true })

npm(['pack', '--pack-destination', work], { ...CAPTURE, cwd: join(work, 'package') })
const [packed] = readdirSync(work).filter(file => file.endsWith('.tgz'))
const file = resolve(out, `shoal-cli-${version}.tgz`)
mkdirSync(out, { recursive: true })
copyFileSync(join(work, packed), file)
console.log(file)
