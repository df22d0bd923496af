// explain.d.ts
import './sentences.ts';
