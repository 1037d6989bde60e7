<?php
use Illuminate\Support\Facades\{DB, Hash, Schema};

return new class extends Illuminate\Database\Migrations\Migration {
    public function up(): void
    {
        Schema::create('users', fn ($table) => [$table->id(), $table->text('name'), $table->text('password')]);
        Schema::create('notes', fn ($table) => [
            $table->id(), $table->text('text'), $table->text('file'), $table->timestamps(),
        ]);
        Schema::create('sessions', fn ($table) => [
            $table->text('id')->primary(), $table->text('payload'), $table->integer('last_activity'),
            $table->integer('user_id')->nullable(), $table->text('ip_address'), $table->text('user_agent'),
        ]);
        DB::table('users')->insert(['name' => 'ada', 'password' => Hash::make('sesame')]);
    }
};
