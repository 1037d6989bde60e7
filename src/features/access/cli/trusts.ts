import type { TrustJson } from '../../../api/engine/access-json.ts'
import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, texts, toggle } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import {
  lifetimeFlag,
  originOrWarn,
  parsePairs,
  warnOfWildcardStacks,
  splitCommas,
  STACK_FLAG,
} from './access-flags.ts'

const TRUSTS_PATH = '/shoal/trusts'
const ISSUER_URLS_BY_ALIAS = new Map([
  ['github', 'https://token.actions.githubusercontent.com'],
  ['gitlab', 'https://gitlab.com'],
])

export const TRUST_ADD = command({
  usage: '[OPTIONS] NAME',
  examples: [
    'shoal trust add ci --issuer github --claim repository=acme/shop --claim ref=refs/heads/main --stack shop',
  ],
  words: [1, 1],
  flags: {
    issuer: text("Issuer of the jobs' tokens: github, gitlab, or an https:// address", { value: 'url' }),
    claim: texts('A claim that the token must have, such as repository=acme/shop; * stands for any text'),
    ...STACK_FLAG,
    audience: text("The audience that the token must have (default: the dashboard's https:// address)"),
    for: lifetimeFlag("a job's access expires", '1h'),
  },
  run: async (context, { words: [Name = ''], flags }) => {
    if (flags.issuer === undefined || flags.stack.length === 0) throw badUsage('give --issuer, --claim and --stack')
    const request: TrustJson = {
      ...{
        Name,
        Issuer: ISSUER_URLS_BY_ALIAS.get(flags.issuer.trim().toLowerCase()) ?? flags.issuer,
        Audience: flags.audience ?? '',
      },
      ...{ Claims: parsePairs('--claim', flags.claim, 'first'), Stacks: splitCommas(flags.stack), Seconds: flags.for },
    }
    const trust = await context.api().post(TRUSTS_PATH, request)
    const origin = originOrWarn(context, trust)
    print(context, `Jobs of ${trust.Issuer} with ${formatClaims(trust)} may deploy ${trust.Stacks.join(', ')}.`)
    await warnOfWildcardStacks(context, trust.Stacks)
    print(context, `They need SHOAL_HOST=${origin}, and an OIDC token for the audience ${trust.Audience || origin}`)
  },
})

export const TRUST_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal trust ls'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP), quiet: toggle('Only show names', { short: 'q' }) },
  run: async (context, { flags }) => {
    const trusts = await context.api().get(TRUSTS_PATH)
    const rows = trusts.map(trust => ({
      ...trust,
      Seconds: String(trust.Seconds),
      Claims: formatClaims(trust),
      Stacks: trust.Stacks.join(','),
    }))
    const columns = (['Name', 'Issuer', 'Claims', 'Stacks'] as const).map(
      field => [field.toUpperCase(), field] as const,
    )
    print(context, renderList({ columns, rows }, { ...flags, idField: 'Name' }))
  },
})

export const TRUST_REMOVE = command({
  usage: 'NAME [NAME...]',
  examples: ['shoal trust rm ci'],
  words: [1],
  flags: {},
  run: async (context, { words }) =>
    forEach(context, words, async name => {
      await context.api().delete(`${TRUSTS_PATH}/${encodeURIComponent(name)}`)
      return name
    }),
})

function formatClaims({ Claims }: TrustJson): string {
  return Object.entries(Claims)
    .map(pair => pair.join('='))
    .join(' ')
}
