/**
 * node deploy/package/cli/winget.mjs --exe FILE --url URL --homepage URL --publisher NAME --id ID --out FOLDER: writes
 * winget's three manifests for the file of exe.mjs, which is served at --url. Prints the one that names the file.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { stringify } from 'yaml'
import { fail } from '../programs.mjs'
import { DESCRIPTION, PROJECT, readFlags } from './parts.mjs'

const SCHEMA = '1.10.0'
const LOCALE = 'en-US'

const NAMES = ['exe', 'url', 'homepage', 'publisher', 'id', 'out']
const flags = readFlags(Object.fromEntries(NAMES.map(name => [name, undefined])))
for (const name of ['url', 'homepage'])
  if (!/^https?:\/\/\S+$/.test(flags[name])) fail(`--${name}: ${flags[name]} is not a URL of the web`)
if (!/^[\w-]{1,32}(\.[\w-]{1,32}){1,2}$/.test(flags.id)) fail(`winget's identifier ${flags.id} is not PUBLISHER.NAME`)

function write(suffix, type, fields) {
  const file = resolve(flags.out, `${flags.id}${suffix}.yaml`)
  const head = { PackageIdentifier: flags.id, PackageVersion: PROJECT.version }
  // `winget validate` wants this comment.
  const schema = `# yaml-language-server: $schema=https://aka.ms/winget-manifest.${type}.${SCHEMA}.schema.json`
  const text = stringify({ ...head, ...fields, ManifestType: type, ManifestVersion: SCHEMA }, { lineWidth: 0 })
  writeFileSync(file, `${schema}\n\n${text}`)
  return file
}

mkdirSync(flags.out, { recursive: true })
write('', 'version', { DefaultLocale: LOCALE })
write(`.locale.${LOCALE}`, 'defaultLocale', {
  PackageLocale: LOCALE,
  Publisher: flags.publisher,
  PackageName: 'Shoal',
  PackageUrl: flags.homepage,
  License: PROJECT.license,
  ShortDescription: DESCRIPTION,
  Moniker: 'shoal',
})
const hash = createHash('sha256').update(readFileSync(flags.exe)).digest('hex').toUpperCase()
const installer = write('.installer', 'installer', {
  MinimumOSVersion: '10.0.0.0',
  // winget saves the file under the name of its command, and puts that on the PATH.
  InstallerType: 'portable',
  Commands: ['shoal'],
  Installers: [{ Architecture: 'x64', InstallerUrl: flags.url, InstallerSha256: hash }],
})
console.log(installer)
