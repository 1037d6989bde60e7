import { percentDecode } from '../../base/text/parse-values.ts'

/** A view and its object, as the part of the URL after `#` names them: `#/service/shop_web`. */
export interface ViewAddress {
  readonly view: string
  readonly name: string
}

export function readViewAddress(hash: string): ViewAddress {
  const [, view = '', encoded = ''] = /^#\/([^/?]*)\/?([^?]*)/.exec(hash) ?? []
  const name = percentDecode(encoded)
  return view === 'files' ? redirectLegacyFiles(name) : { view, name }
}

/** Redirects bookmarks of the former `files` view to the views of stacks, secrets and configs. */
function redirectLegacyFiles(path: string): ViewAddress {
  const [kind, name = ''] = path.split('/')
  if (kind === 'stack' || kind === 'new') return { view: 'stack-file', name }
  if (kind === 'config') return { view: 'config', name }
  return { view: kind === 'secret' ? 'secrets' : 'stacks', name: '' }
}
