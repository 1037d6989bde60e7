import { make } from '../../../../src/api/codec/codec.ts'
import { PUSHED_IMAGES_RPC } from '../../../../src/api/generated/methods.ts'
import type { Deployer } from '../../../../src/api/generated/control.ts'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import type { World } from '../world.ts'

export const IMAGE_BYTES = 2 ** 20

export interface Push {
  readonly name: string
  readonly version: number
  readonly isBad?: boolean
  /** The stack that it was built for. */
  readonly stack?: string
  readonly deployer?: Deployer
}

/** Records a version of the tag `latest`, as a manager does once it has all blobs. @returns its reference */
export async function pushImage(world: World, { name, version, isBad, stack, deployer }: Push): Promise<string> {
  const digest = `sha256:${isBad === true ? 'bad' : '000'}${sha256Hex(`${name} ${version}`).slice(3)}`
  const image = make('PushedImage', {
    ...{ repository: `docker.io/library/${name}`, tag: 'latest', digest, sizeBytes: IMAGE_BYTES },
    ...(stack !== undefined && { owner: { stack } }),
  })
  await world.call(PUSHED_IMAGES_RPC.record, { image, deployer })
  return `${name}:latest@${digest}`
}
