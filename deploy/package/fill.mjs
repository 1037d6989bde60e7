/**
 * node deploy/package/fill.mjs TEMPLATE FAMILY NAME=VALUE…: prints a package's description with each @NAME@ replaced.
 * The packages that it depends on come from the table of what a host needs.
 */
import { readFileSync } from 'node:fs'
import { dependenciesFor, packagesFor } from '../../dist/src/base/host-needs.js'

const [template, family, ...pairs] = process.argv.slice(2)
const values = {
  depends: dependenciesFor(family).join(', '),
  runtimes: packagesFor(family, 'runtime').join(', '),
  ...Object.fromEntries(['recommended', 'optional'].map(need => [need, packagesFor(family, need).join(', ')])),
  ...Object.fromEntries(pairs.map(pair => pair.split(/=(.*)/s))),
}

process.stdout.write(
  readFileSync(template, 'utf8').replace(/@(\w+)@/g, (mark, name) => {
    if (!(name in values)) throw new Error(`${template}: no value for ${mark}`)
    return values[name]
  }),
)
