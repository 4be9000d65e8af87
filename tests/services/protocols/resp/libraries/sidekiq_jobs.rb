# SPDX-License-Identifier: Apache-2.0
# A job for Sidekiq. Run by itself, this file is the producer.
require 'sidekiq'

Redis.silence_deprecations = true

def record(name, number)
  File.write(name, "#{number}\n", mode: 'a')
end

class NumberJob
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }

  def perform(number)
    while number == 8 && !File.exist?('after-fault')
      record('waiting', number)
      sleep 0.05
    end
    if (number % 7).zero? && !File.exist?("failed-#{number}")
      record("failed-#{number}", number)
      raise 'the first attempt fails'
    end
    record('done', number)
  end
end

if Sidekiq.server?
  Sidekiq.options[:average_scheduled_poll_interval] = 1
  Sidekiq.logger.level = :error
else
  total = Integer(ENV.fetch('JOBS'))
  (1..total).each do |number|
    sleep 0.05 while number > total / 2 && !File.exist?('after-fault')
    (number % 5).zero? ? NumberJob.perform_in(1, number) : NumberJob.perform_async(number)
    record('sent', number)
  rescue Redis::BaseError
    sleep 0.1
    retry
  end
end
