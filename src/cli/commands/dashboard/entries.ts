import type { Entry } from '../../command/command.ts'

export const DASHBOARD_ENTRIES: readonly Entry[] = [
  {
    names: ['dashboard'],
    summary: "Open the dashboard in a browser; 'dashboard invite' admits others",
    load: async () => (await import('./open.ts')).OPEN_DASHBOARD,
  },
  {
    names: ['dashboard invite'],
    summary: "Print a link that admits a person to the managers' dashboard, or revoke all such links",
    load: async () => (await import('../../../features/access/cli/invite.ts')).INVITE,
  },
]
