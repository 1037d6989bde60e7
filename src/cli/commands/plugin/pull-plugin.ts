import { ShoalError } from '../../../base/errors.ts'
import { confirm } from '../../ask.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { toggle } from '../../command/flag.ts'
import { printProgress } from '../../output/progress-lines.ts'
import { TRUST_FLAGS } from '../../registry/content-trust.ts'
import { encodeCredentials } from '../../registry/credential-store.ts'
import { storedCredentials } from '../../registry/pull-image.ts'

export const PULL_FLAGS = {
  ...TRUST_FLAGS,
  'grant-all-permissions': toggle('Grant the privileges that the plugin requests, without asking'),
}

/**
 * Asks the user to grant a plugin's privileges, then pulls it through `path`, the install or upgrade route.
 * @returns the plugin's local name
 * @throws ShoalError `privileges-denied`, `api-error`
 */
export async function pullPlugin(
  context: CliContext,
  path: string,
  query: { readonly remote: string; readonly name?: string | undefined },
  isGranted: boolean,
): Promise<string> {
  const { remote } = query
  const headers = { 'x-registry-auth': encodeCredentials(await storedCredentials(context, remote)) }
  const [api, request] = [context.api(), { headers, signal: context.signal }]
  const privileges =
    (await api.json('GET', '/plugins/privileges', {
      ...request,
      query: { remote },
    })) ?? []
  if (!isGranted && privileges.length > 0) {
    print(context, `Plugin "${remote}" is requesting the following privileges:`)
    for (const { Name = '', Value = [] } of privileges) print(context, ` - ${Name}: [${Value.join(' ')}]`)
    if (!(await confirm(context, 'Do you grant the above permissions?')))
      throw new ShoalError(
        'permission-denied',
        'privileges-denied',
        `permission denied while installing plugin ${remote}; answer y, or use --grant-all-permissions`,
      )
  }
  const response = await api.stream('POST', path, { ...request, query, body: privileges })
  await printProgress(context, response)
  return String(response.headers['docker-plugin-name'] ?? query.name ?? remote)
}
