import { join } from 'node:path'
import { buildCsiPlugin } from '../../../support/csi-plugin.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { buildStorePlugin } from '../../../support/store-plugin.ts'
import { OUTSIDE, testPage } from './reader/reader.ts'

testPage('storage-plugins', { folder: 'docs/reference' }, async reader => {
  const { lab } = reader
  reader.own(await DebianRegistry.start(lab, OUTSIDE, { address: `10.99.0.${OUTSIDE}`, port: 80 }))
  const plugins = {
    store: await buildStorePlugin(join(lab.folder, 'store'), '1'),
    disks: buildCsiPlugin(join(lab.folder, 'disks'), join(lab.folder, 'storage')),
  }
  for (const [name, folder] of Object.entries(plugins)) {
    const remote = `registry.example.com/plugins/${name}`
    await lab.ok(1, 'plugin', 'create', remote, folder)
    await lab.ok(1, 'plugin', 'push', remote)
    await lab.ok(1, 'plugin', 'rm', remote)
  }
  return {}
})
