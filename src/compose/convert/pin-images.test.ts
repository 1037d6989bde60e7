import assert from 'node:assert/strict'
import test from 'node:test'
import { pinImage } from './pin-images.ts'

test('while the registry refuses, only an unchanged image keeps its digest', async () => {
  const spec = (Image: string) => ({ TaskTemplate: { ContainerSpec: { Image } } })
  const pinned = async (image: string) =>
    (await pinImage(spec(image), { Spec: spec('app:1@sha256:aa') }, 'always', async () => undefined)).spec.TaskTemplate
      ?.ContainerSpec?.Image
  assert.deepEqual([await pinned('app:1'), await pinned('app:2')], ['app:1@sha256:aa', 'app:2'])
})
