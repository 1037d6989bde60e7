import type { Entry } from '../../../cli/command/command.ts'
import { DEPLOY_CHECKOUT_COMMAND } from '../model/deploy-request.ts'

export const FOLLOW_ENTRIES: readonly Entry[] = [
  {
    names: [DEPLOY_CHECKOUT_COMMAND],
    summary: 'Deploy a commit of a followed stack, for the daemon',
    isHidden: true,
    load: async () => (await import('./deploy-checkout.ts')).DEPLOY_CHECKOUT,
  },
  {
    names: ['stack follow'],
    summary: 'Deploy each new commit of a branch of a git repository',
    load: async () => (await import('./follow.ts')).STACK_FOLLOW,
  },
  {
    names: ['stack status'],
    summary: 'Show the deployed commit and sync state of stacks that follow a repository',
    load: async () => (await import('./status.ts')).STACK_STATUS,
  },
  {
    names: ['stack sync'],
    summary: 'Deploy the latest commit of a followed stack now, reverting drift and any rollback',
    load: async () => (await import('./sync.ts')).STACK_SYNC,
  },
  {
    names: ['stack unfollow'],
    summary: 'Stop following a repository, and delete the keys for it',
    load: async () => (await import('./follow.ts')).STACK_UNFOLLOW,
  },
]
