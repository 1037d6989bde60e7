import type { Plant } from '../feature.ts'

export const FOLLOW_PLANTS: readonly Plant[] = [
  {
    name: 'compose-file-gone',
    what: 'a commit without the Compose file deploys the bare Dockerfile over the stack',
    invariant: 'FollowsGit',
    edits: [{ file: 'src/features/follow/cli/sync-result.ts', from: 'files.length === 0 ||', to: 'true ||' }],
  },
  {
    name: 'other-folder-undoes-rollback',
    what: 'each new commit counts as a change of the stack, also one in another folder',
    invariant: 'FollowsGit',
    edits: [{ file: 'src/features/follow/manager/sync-runs.ts', from: '(result?.digests ?? [])', to: '[]' }],
  },
  {
    name: 'updates-off-keeps-image',
    what: 'a commit that turns image updates off leaves the service on the image that they have found',
    invariant: 'FollowsGit',
    edits: [
      {
        file: 'src/cli/stack/pin-request.ts',
        from: 'const range = autoUpdateRangeIn(',
        to:
          'if (hasAutoUpdate(service.Spec?.Labels) && !hasAutoUpdate(wanted.Labels)) return false;' +
          'const range = autoUpdateRangeIn(',
      },
    ],
  },
]
