import assert from 'node:assert/strict'
import test from 'node:test'
import { digestOf } from '../../../../agent/engine/registry/digest.ts'
import { MEDIA } from '../../../../agent/engine/registry/manifest.ts'
import { leadsToConfig } from './image-copies.ts'

test("a worker's image counts only if its manifests lead from the digest to its config", () => {
  const describe = (text: string, mediaType: string) => ({
    mediaType,
    digest: digestOf(Buffer.from(text)),
    size: text.length,
  })
  const manifestOf = (config: string): string =>
    JSON.stringify({
      schemaVersion: 2,
      config: describe(config, 'application/vnd.oci.image.config.v1+json'),
      layers: [],
    })
  const index = JSON.stringify({ schemaVersion: 2, manifests: [describe(manifestOf('real'), MEDIA.ociManifest)] })
  const proves = (config: string, ...manifests: string[]): boolean =>
    leadsToConfig(describe(index, '').digest, { config, manifests })
  assert.equal(proves('real', index, manifestOf('real')), true)
  assert.equal(proves('forged', index, manifestOf('real'), manifestOf('forged')), false)
  assert.equal(proves('real', manifestOf('real')), false)
})
