import type { ImageSearchResult } from '../../../api/engine/answers.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { integer, text, toggle } from '../../command/flag.ts'
import { truncate } from '../../output/human.ts'
import { FORMAT_HELP, renderList, type Listing } from '../../output/list.ts'
import { encodeCredentials } from '../../registry/credential-store.ts'
import { storedCredentials } from '../../registry/pull-image.ts'

const DESCRIPTION_WIDTH = 45

type SearchRow = Readonly<Record<'Name' | 'Description' | 'StarCount' | 'IsOfficial', string>>

export const SEARCH = command({
  usage: '[OPTIONS] TERM',
  examples: ['shoal search --filter is-official=true postgres'],
  words: [1, 1],
  flags: {
    filter: filters('Filter the results, such as is-official=true or stars=10', { short: 'f' }),
    format: text(FORMAT_HELP),
    limit: integer('Maximum number of results (default 25)'),
    'no-trunc': toggle('Do not truncate descriptions'),
  },
  run: async (context, { words: [term = ''], flags }) => {
    const found = await context.api().json('GET', '/images/search', {
      query: { term, limit: flags.limit || undefined, filters: filterQuery(flags.filter) },
      headers: { 'x-registry-auth': encodeCredentials(await storedCredentials(context, term)) },
      signal: context.signal,
    })
    const { format } = flags
    const isJson = format !== undefined && /\bjson\b/.test(format)
    print(context, renderList(listResults(found, { noTrunc: flags['no-trunc'], isJson }), { format }))
  },
})

function listResults(
  found: readonly ImageSearchResult[],
  { noTrunc, isJson }: { readonly noTrunc: boolean; readonly isJson: boolean },
): Listing<SearchRow> {
  return {
    columns: [
      ['NAME', 'Name'],
      ['DESCRIPTION', 'Description'],
      ['STARS', 'StarCount'],
      ['OFFICIAL', 'IsOfficial'],
    ],
    rows: found.map(({ name = '', description = '', star_count: stars = 0, is_official: isOfficial = false }) => {
      const line = description.replace(/[\r\n]/g, ' ')
      return {
        Name: name,
        Description: noTrunc ? line : truncate(line, DESCRIPTION_WIDTH),
        StarCount: String(stars),
        IsOfficial: isJson ? String(isOfficial) : isOfficial ? '[OK]' : '',
      }
    }),
  }
}
