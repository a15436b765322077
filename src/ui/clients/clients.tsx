/** The Clients page: finds the clients that cause load, and stops them. */

import { Activity } from './activity.tsx';
import './clients.css';

export function Clients() {
  return (
    <main class="clients">
      <h1>Clients</h1>
      <Activity />
    </main>
  );
}
