import { CHECKOUT_COMMAND } from '../../../features/git-sync/model/follow-order.ts'
import type { Entry } from '../../command/command.ts'

export const UP_ENTRIES: readonly Entry[] = [
  {
    names: ['up'],
    summary: 'Build and deploy the compose.yaml or Dockerfile of this folder',
    load: async () => (await import('./up.ts')).UP,
  },
  {
    names: [CHECKOUT_COMMAND],
    summary: 'Deploy a commit of a followed stack, for the daemon',
    isHidden: true,
    load: async () => (await import('../../../features/git-sync/cli/deploy-checkout.ts')).DEPLOY_CHECKOUT,
  },
]
