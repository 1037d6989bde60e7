import { BUILD_CASES } from './build-cases.ts'
import type { Scenario } from './case.ts'
import { CONTAINER_CASES } from './container-cases.ts'
import { CREATE_CASES } from './create-cases.ts'
import { EXEC_CASES } from './exec-cases.ts'
import { IMAGE_CASES } from './image-cases.ts'
import { IO_CASES } from './io-cases.ts'
import { NET_CASES } from './net-cases.ts'
import { NETWORK_CASES } from './network-cases.ts'
import { NEWER_CASES } from './newer-cases.ts'
import { REGISTRY_CASES } from './registry-cases.ts'
import { STREAM_CASES } from './stream-cases.ts'
import { SYSTEM_CASES } from './system-cases.ts'
import { VOLUME_CASES } from './volume-cases.ts'

/** The areas that run in one test file, which should take at most three minutes. */
export const SUBJECTS = {
  builds: { build: BUILD_CASES },
  containers: { container: CONTAINER_CASES, newer: NEWER_CASES },
  create: { create: CREATE_CASES },
  exec: { exec: EXEC_CASES, io: IO_CASES, stream: STREAM_CASES },
  images: { image: IMAGE_CASES, registry: REGISTRY_CASES },
  networks: { net: NET_CASES, network: NETWORK_CASES },
  volumes: { system: SYSTEM_CASES, volume: VOLUME_CASES },
} as const
export type Subject = keyof typeof SUBJECTS

export function testFileOf(subject: string): string {
  return `test/hosts/long/compatibility/differential-${subject}.test.ts`
}

/** Every scenario with its area. To add an area: a file beside this one, an entry above. */
export const SCENARIOS: readonly { readonly area: string; readonly scenario: Scenario }[] = Object.values(SUBJECTS)
  .flatMap(areas => Object.entries<readonly Scenario[]>(areas))
  .flatMap(([area, scenarios]) => scenarios.map(scenario => ({ area, scenario })))
