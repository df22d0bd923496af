/**
 * The parts of the MQTT client that the dashboard loads on demand: `connect`, and the full error
 * messages. Naming them here lets the bundler drop the rest.
 */
import '@godwit/client/explain';

export { connect } from '@godwit/client';
