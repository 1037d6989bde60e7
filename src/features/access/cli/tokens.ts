import { TOKEN_PREFIX } from '../../../api/engine/access-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import { lifetimeFlag, originOrWarn, warnOfWildcardStacks, splitCommas, STACK_FLAG } from './access-flags.ts'

const TOKENS_PATH = '/shoal/tokens'

export const TOKEN_CREATE = command({
  usage: '[OPTIONS] NAME',
  examples: ['shoal token create ci --stack shop --for 30d', 'shoal token create grafana --role viewer'],
  words: [1, 1],
  flags: {
    ...STACK_FLAG,
    role: text('A role for the whole cluster instead: viewer, operator or admin'),
    for: lifetimeFlag('the token expires', '90d'),
  },
  run: async (context, { words: [Name = ''], flags }) => {
    if (flags.stack.length === 0 && flags.role === undefined) throw badUsage('give --stack NAME, or --role')
    const request = { Name, Role: flags.role, Stacks: splitCommas(flags.stack), Seconds: flags.for }
    const token = await context.api().post(TOKENS_PATH, request)
    print(context, token.Token)
    const rights = token.Role === 'deployer' ? `may deploy ${token.Stacks.join(', ')}` : `is ${token.Role}`
    printError(context, `Its holder ${rights} until ${token.ExpiresAt.slice(0, 16).replace('T', ' ')} UTC.`)
    await warnOfWildcardStacks(context, token.Stacks)
    printError(context, `It is not shown again. Set it as SHOAL_TOKEN, with SHOAL_HOST=${originOrWarn(context, token)}`)
  },
})

export const TOKEN_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal token ls'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP), quiet: toggle('Only show IDs', { short: 'q' }) },
  run: async (context, { flags }) => {
    const rows = (await context.api().get(TOKENS_PATH)).map(token => {
      const leftMs = Date.parse(token.ExpiresAt) - context.clock.nowMs()
      const Expires = leftMs > 0 ? `in ${humanDuration(leftMs).toLowerCase()}` : 'expired'
      return { ...token, Stacks: token.Stacks.join(','), Expires }
    })
    const columns = (['ID', 'Name', 'Kind', 'Role', 'Stacks', 'Expires'] as const).map(
      field => [field.toUpperCase(), field] as const,
    )
    print(context, renderList({ columns, rows }, flags))
  },
})

export const TOKEN_REMOVE = command({
  usage: '[OPTIONS] NAME|ID [NAME|ID...]',
  note:
    'The tokens, invitations and trusts that were created with it are revoked too, unless it removes itself. ' +
    'A token that removes its creator stays valid.',
  examples: ['shoal token rm ci'],
  words: [1],
  flags: { 'keep-created': toggle('Keep the credentials that were created with it') },
  run: async (context, { words, flags }) =>
    forEach(context, words, async name => {
      await context
        .api()
        .delete(`${TOKENS_PATH}/${encodeURIComponent(name)}`, { keepCreated: flags['keep-created'] || undefined })
      return name.startsWith(TOKEN_PREFIX) ? 'revoked' : name
    }),
})

export const TOKEN_EXCHANGE = command({
  usage: '',
  examples: ['export DOCKER_CUSTOM_HEADERS="Authorization=Bearer $(shoal token exchange)"'],
  words: [0, 0],
  flags: {},
  run: async context => {
    const endpoint = await context.api().endpoint()
    if (endpoint.kind !== 'tcp' || endpoint.token === undefined)
      throw badUsage("this needs the dashboard's https:// address in SHOAL_HOST, and an OIDC token of the job")
    print(context, endpoint.token)
  },
})
