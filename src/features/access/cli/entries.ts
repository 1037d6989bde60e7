import type { Entry } from '../../../cli/command/command.ts'

export const ACCESS_ENTRIES: readonly Entry[] = [
  {
    names: ['token create'],
    summary: 'Create a token that may deploy some stacks, or has a role',
    load: async () => (await import('./tokens.ts')).TOKEN_CREATE,
  },
  {
    names: ['token exchange'],
    summary: "Print a short-lived token for this CI job's OIDC token, for docker",
    load: async () => (await import('./tokens.ts')).TOKEN_EXCHANGE,
  },
  {
    names: ['token ls', 'token list'],
    summary: 'List tokens, invitations, and people who are signed in',
    load: async () => (await import('./tokens.ts')).TOKEN_LIST,
  },
  {
    names: ['token rm', 'token remove', 'token revoke'],
    summary: 'Revoke tokens and invitations, or sign people out, by name or id',
    load: async () => (await import('./tokens.ts')).TOKEN_REMOVE,
  },
  {
    names: ['trust add'],
    summary: 'Let CI jobs deploy some stacks with their own OIDC tokens',
    load: async () => (await import('./trusts.ts')).TRUST_ADD,
  },
  {
    names: ['trust ls', 'trust list'],
    summary: 'List the CI jobs that are trusted',
    load: async () => (await import('./trusts.ts')).TRUST_LIST,
  },
  {
    names: ['trust rm', 'trust remove'],
    summary: 'Remove trusts, and revoke the tokens issued through them',
    load: async () => (await import('./trusts.ts')).TRUST_REMOVE,
  },
  {
    names: ['sso set'],
    summary: 'Set up single sign-on to the dashboard with an OIDC provider',
    load: async () => (await import('./sso.ts')).SSO_SET,
  },
  {
    names: ['sso show'],
    summary: 'Show the settings of single sign-on',
    load: async () => (await import('./sso.ts')).SSO_SHOW,
  },
  {
    names: ['sso rm', 'sso remove'],
    summary: 'Turn single sign-on off, and end its sessions',
    load: async () => (await import('./sso.ts')).SSO_REMOVE,
  },
  {
    names: ['dashboard invite'],
    summary: 'Create an invitation link to the dashboard, or revoke all invitations',
    load: async () => (await import('./invite.ts')).INVITE,
  },
]
