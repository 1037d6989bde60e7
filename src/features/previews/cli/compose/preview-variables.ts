import type { PreviewModel } from './preview-model.ts'

/**
 * The variables by which the files learn of the preview.
 * @param drafted the preview as it comes out without its host names among the variables
 */
export function previewVariables(slug: string, drafted?: PreviewModel): Readonly<Record<string, string>> {
  // Any URL will do for the draft, where `${SHOAL_PREVIEW_URL:?}` must not fail.
  if (drafted === undefined) return { SHOAL_PREVIEW: slug, SHOAL_PREVIEW_URL: 'https://preview.invalid' }
  const variables: Record<string, string> = { SHOAL_PREVIEW: slug }
  for (const [service, [first]] of drafted.hosts) {
    if (first === undefined) continue
    const url = `${drafted.plainServices.includes(service) ? 'http' : 'https'}://${first.host}`
    const suffix = `_${service.toUpperCase().replace(/\W/g, '_')}`
    for (const each of ['', suffix]) {
      variables[`SHOAL_PREVIEW_HOST${each}`] ??= first.host
      variables[`SHOAL_PREVIEW_URL${each}`] ??= url
    }
  }
  return variables
}
