/** On a service, secret or config: the fields that hold values from encrypted files, separated by commas. */
export const DECRYPTED_LABEL = 'shoal.decrypted'

/**
 * Whether any segment of a plan's field path, such as `TaskTemplate.ContainerSpec.Env.PASSWORD`, is listed in `label`,
 * the value of DECRYPTED_LABEL.
 */
export function isDecryptedField(path: string, label: string | undefined): boolean {
  const steps = path.split(/[.[]/)
  return label !== undefined && label.split(',').some(field => steps.includes(field))
}
