import { resourceKind } from '../../../../manager/store/resource-kind.ts'

/** Named by the stack. */
export const FOLLOWED = resourceKind({
  type: 'followed-stack',
  message: 'FollowedStack',
  countMax: 200,
  bytesMax: 320 * 1024,
})
