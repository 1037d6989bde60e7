/**
 * node deploy/package/cli/npm.mjs [--name NAME] --out FOLDER: makes shoal-cli-VERSION.tgz, the npm package of the
 * command line alone. The same bundle gives the same bytes.
 */
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { CAPTURE, fail, npm } from '../programs.mjs'
import { writeNpmPackage } from './npm-package.mjs'
import { PROJECT, readFlags, workFolder } from './parts.mjs'

const { name, out } = readFlags({ name: 'shoal-cli', out: undefined })
if (!/^(@[a-z0-9][a-z0-9._-]*\/)?[a-z0-9][a-z0-9._-]*$/.test(name)) fail(`--name: npm has no names like ${name}`)
const work = workFolder()

writeNpmPackage(join(work, 'package'), name)
npm(['pack', '--pack-destination', work], { ...CAPTURE, cwd: join(work, 'package') })
const [packed] = readdirSync(work).filter(file => file.endsWith('.tgz'))
const file = resolve(out, `shoal-cli-${PROJECT.version}.tgz`)
mkdirSync(out, { recursive: true })
copyFileSync(join(work, packed), file)
console.log(file)
