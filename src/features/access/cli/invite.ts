import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { lifetimeFlag } from './access-flags.ts'

const INVITATIONS_PATH = '/shoal/dashboard/invitations'

export const INVITE = command({
  usage: '[OPTIONS] NAME | --revoke-all',
  examples: ['shoal dashboard invite ada --role operator --for 7d', 'shoal dashboard invite --revoke-all'],
  words: [0, 1],
  flags: {
    role: text('Role of the invited user: viewer, operator or admin (default viewer)'),
    for: lifetimeFlag('the link and its sessions expire', '8h'),
    'revoke-all': toggle('Revoke all invitations and end their sessions, at all managers'),
  },
  run: async (context, { words: [name], flags, given }) => {
    if (flags['revoke-all']) {
      if (name !== undefined || given.has('role') || given.has('for'))
        throw badUsage('--revoke-all takes no name, --role or --for: it revokes the invitations of everybody')
      await context.api().delete(INVITATIONS_PATH)
      return print(context, 'All invitations are revoked.')
    }
    if (name === undefined) throw badUsage('give the name of the invited person, or --revoke-all')
    const Seconds = flags.for
    const Role = flags.role ?? 'viewer'
    const { Link, Until } = await context.api().post(INVITATIONS_PATH, { Name: name, Role, Seconds })
    print(context, Link)
    context.stderr.write(`Anyone with this link is ${name}, with the role ${Role}, until ${Until}.\n`)
  },
})
