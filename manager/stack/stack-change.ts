import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'

export function stackChange(draft: Draft<StackChange>): StackChange {
  return make('StackChange', draft)
}
