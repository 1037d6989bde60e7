/**
 * node SOURCE/deploy/package/download.mjs ARCH FOLDER: fetches Node.js and the native libraries for a package source
 * (source.mjs), and verifies their checksums. Each stays packed, as FOLDER/PATH.tgz, because Windows would lose modes.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { CAPTURE, fail, npm } from './programs.mjs'

const [architecture, folder] = [process.argv[2], resolve(process.argv[3])]
const downloads = JSON.parse(readFileSync(join(import.meta.dirname, '../../downloads.json'), 'utf8'))[architecture]
const integrityOf = file => `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`

mkdirSync(folder, { recursive: true })
npm(['pack', '--prefer-offline', ...downloads.map(({ spec }) => spec)], { ...CAPTURE, cwd: folder })
const files = new Map(readdirSync(folder).map(name => [integrityOf(join(folder, name)), join(folder, name)]))
for (const { path, spec, integrity } of downloads) {
  if (!files.has(integrity)) fail(`the download of ${spec} does not have the expected checksum`)
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  renameSync(files.get(integrity), join(folder, `${path}.tgz`))
}
